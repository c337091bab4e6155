// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.TranslatedSource;
import java.util.Optional;

/**
 * Pairs a connection event with the connection's source address as the target sees it.
 *
 * @param source the translated source; empty if the target sees the client's address
 */
public record Sourced<E extends FlowEvent>(E event, Optional<TranslatedSource> source) {}
