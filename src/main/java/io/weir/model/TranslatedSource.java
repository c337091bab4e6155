// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/**
 * The source address and port of a connection after source NAT.
 *
 * @param staysWithHost true if the address is tied to this host, so that the connection cannot fail over
 */
public record TranslatedSource(Flow.Peer peer, boolean staysWithHost) {}
