/**
 * Turns the files of keepalived, HAProxy and nginx into Weir's. A reader for each program makes a tree of directives. Each directive is
 * then carried into a draft, or has no meaning here, or gets a remark: one that no code knows counts as breaking. It knows the model's
 * value types, and writes text.
 */
package io.weir.config.importer;
