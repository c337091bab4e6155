// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/**
 * The source that a target sees instead of the client's.
 *
 * @param peer the address and the port
 * @param staysWithHost whether the address is this host's own, so that the connection cannot fail over to another node
 */
public record TranslatedSource(Flow.Peer peer, boolean staysWithHost) {}
