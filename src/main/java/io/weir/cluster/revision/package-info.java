// SPDX-License-Identifier: Apache-2.0
/**
 * Revisions of the shared configuration: their format, their history, and how nodes agree on them. Does not parse EDN
 * or use the network directly.
 */
package io.weir.cluster.revision;
