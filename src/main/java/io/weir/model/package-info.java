/**
 * Immutable records for the configuration, targets and flows, which all other packages use. This package depends only
 * on {@code java.base}.
 */
package io.weir.model;
