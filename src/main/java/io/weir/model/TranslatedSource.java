// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/**
 * What a target sees in place of the client.
 *
 * @param peer the address and the port
 * @param staysWithHost whether Weir has chosen this host's own address, so that the connection cannot go on at another node
 */
public record TranslatedSource(Flow.Peer peer, boolean staysWithHost) {}
