/**
 * Cluster membership, and the exchange of data with the members. Owns the adapter that runs scalecube's membership and
 * gossip over the encrypted connections of {@link io.weir.cluster.link}. Uses the model, the policies, the engine and
 * the interfaces of flow replication.
 */
package io.weir.cluster;
