/**
 * Safe access to Weir's own files. Weir usually runs as root, so other users must not be able to redirect its writes,
 * block its start with a lock, or feed it forged content. This package depends on no other Weir package.
 */
package io.weir.linux.files;
