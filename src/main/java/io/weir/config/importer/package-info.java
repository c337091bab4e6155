/**
 * Converts keepalived, HAProxy and nginx configurations to Weir's format. Each format has a reader that builds a tree
 * of directives. Each directive is then converted, ignored as irrelevant, or reported in a remark (a warning or an
 * error). An unknown directive is reported as an error. This package depends only on the model, and produces text.
 */
package io.weir.config.importer;
