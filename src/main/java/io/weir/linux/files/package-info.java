/**
 * What Weir writes on this host, and what it believes of it. Weir usually runs as root, so no other user may lead it to
 * another file by a link or directory of theirs, keep it from starting by a lock, or have it act on what they wrote. Uses
 * nothing but {@code java.base}.
 */
package io.weir.linux.files;
