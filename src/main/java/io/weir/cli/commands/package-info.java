/**
 * The commands and their options, a class for each verb. {@link io.weir.cli.commands.Cli} parses a command line and runs
 * its command. Uses all other packages of {@code cli}.
 */
package io.weir.cli.commands;
