// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.TranslatedSource;
import java.util.Optional;

/** @param source the source address that the target sees; empty if the target sees the client's address */
public record Sourced<E extends FlowEvent>(E event, Optional<TranslatedSource> source) {}
