// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import io.weir.model.TranslatedSource;
import java.util.Optional;

/**
 * An event with the source that its connection has at the target.
 *
 * @param source empty if the target sees the client
 */
public record Sourced<E extends FlowEvent>(E event, Optional<TranslatedSource> source) {}
