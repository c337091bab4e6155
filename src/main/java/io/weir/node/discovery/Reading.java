// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.node.discovery.Entries.Entry;
import java.util.List;

/** The result of reading a source once. */
sealed interface Reading {

    record Found(List<Entry> entries) implements Reading {}

    /** @param why the error message, including what to do */
    record Failed(String why) implements Reading {}

    /** The file has not changed, or its writer may not have finished. */
    record Skipped() implements Reading {}
}
