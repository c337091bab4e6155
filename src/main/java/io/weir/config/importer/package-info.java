/**
 * Converts the files of keepalived, HAProxy and nginx to Weir's. A reader for each program builds a tree of directives.
 * Each directive is then converted, ignored as irrelevant, or reported with a remark; an unknown directive gets a
 * breaking remark. This package uses only the model, and produces text.
 */
package io.weir.config.importer;
