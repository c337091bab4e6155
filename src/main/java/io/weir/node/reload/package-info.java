/**
 * Applies a changed configuration file without a restart. A reload takes effect completely or not at all.
 *
 * <p>A reload can change the addresses of the admin API and metrics listeners, so this package owns both listeners.
 */
package io.weir.node.reload;
