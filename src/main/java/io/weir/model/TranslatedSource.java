// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/**
 * The source address and port of a connection after source NAT.
 *
 * @param staysWithHost whether the address cannot move to another host. If so, the connection cannot fail over
 */
public record TranslatedSource(Flow.Peer peer, boolean staysWithHost) {}
