// SPDX-License-Identifier: Apache-2.0
/** Revisions of the shared configuration: their format, their history, and how nodes agree on them. It knows no EDN and no network. */
package io.weir.cluster.revision;
