// SPDX-License-Identifier: Apache-2.0
/**
 * The session persistence table, and its replication between the nodes of a cluster. This package depends on the model
 * and on {@link io.weir.flow.Frames}.
 */
package io.weir.flow.persistence;
