/**
 * Converts keepalived, HAProxy and nginx configurations to Weir's format. Each format has a reader that builds a tree
 * of directives. Each directive is then converted, ignored as irrelevant, or reported in a remark (a warning or an
 * error). An unknown directive is reported as an error. This package produces text. It depends only on the model and
 * on the limits in {@code config.schema}.
 */
package io.weir.config.importer;
