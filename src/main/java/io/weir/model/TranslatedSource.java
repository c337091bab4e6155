// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/**
 * The source address and port of a connection after source NAT.
 *
 * @param staysWithHost whether the address is this host's own, so that the connection cannot fail over to another node
 */
public record TranslatedSource(Flow.Peer peer, boolean staysWithHost) {}
