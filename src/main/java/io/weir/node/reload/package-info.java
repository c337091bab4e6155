/** Applies a changed configuration file without a restart. A reload takes effect completely or not at all. */
package io.weir.node.reload;
