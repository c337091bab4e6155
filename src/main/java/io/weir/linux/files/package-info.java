/**
 * Safe access to the files that Weir writes and trusts. Weir usually runs as root, so no other user may redirect it to
 * another file, block its start with a lock, or make it act on forged content. Uses no other package of Weir.
 */
package io.weir.linux.files;
