/**
 * Cluster membership, and the exchange of data between members. This package runs the membership and gossip protocols
 * of the scalecube library over the encrypted connections of {@link io.weir.cluster.link}. It depends on the model, the
 * policies, the engine and the interfaces of flow replication.
 */
package io.weir.cluster;
