// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.TranslatedSource;
import java.util.Optional;

/** An event with the source address that the target sees. {@code source} is empty if that is the client's address. */
public record Sourced<E extends FlowEvent>(E event, Optional<TranslatedSource> source) {}
