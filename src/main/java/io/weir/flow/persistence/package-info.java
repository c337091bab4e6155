// SPDX-License-Identifier: Apache-2.0
/** The table of stored persistence, and how the nodes of a cluster keep theirs alike. It knows only the model. */
package io.weir.flow.persistence;
