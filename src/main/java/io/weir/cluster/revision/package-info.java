// SPDX-License-Identifier: Apache-2.0
/**
 * Revisions of the cluster's shared configuration: their format, their history, and how nodes agree on them. This
 * package neither parses the configuration text nor uses the network directly.
 */
package io.weir.cluster.revision;
