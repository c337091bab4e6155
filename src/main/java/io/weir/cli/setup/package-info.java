/**
 * The user's side of {@code weir setup}: asks the questions, looks at this host's network, and writes the files that
 * {@code io.weir.config.setup} drafts.
 */
package io.weir.cli.setup;
