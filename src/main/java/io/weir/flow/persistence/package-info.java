// SPDX-License-Identifier: Apache-2.0
/**
 * The table of stored persistence, and its replication between the nodes of a cluster. Uses the model and {@link
 * io.weir.flow.Frames}.
 */
package io.weir.flow.persistence;
