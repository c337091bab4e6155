// SPDX-License-Identifier: Apache-2.0
package io.weir.cli;

import ch.qos.logback.classic.ClassicConstants;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LogbackServiceProvider;
import org.slf4j.ILoggerFactory;
import org.slf4j.LoggerFactory;

/**
 * Starts Logback for the {@code weir} command without searching the class path. The usual search for logging providers
 * and configuration files opens every jar, which delays the start.
 */
public final class LogProvider extends LogbackServiceProvider {

    private final LoggerContext context = new LoggerContext();

    /** Makes SLF4J use this provider, unless the operator has named a Logback configuration file. */
    public static void install() {
        if (System.getProperty(ClassicConstants.CONFIG_FILE_PROPERTY) == null) {
            System.getProperties().putIfAbsent(LoggerFactory.PROVIDER_PROPERTY_KEY, LogProvider.class.getName());
            System.getProperties().putIfAbsent("slf4j.internal.verbosity", "WARN"); // hides a notice about the provider
        }
    }

    @Override
    public void initialize() {
        context.setMDCAdapter(getMDCAdapter());
        LogSetup.applyDefaults(context);
        context.start();
    }

    @Override
    public ILoggerFactory getLoggerFactory() {
        return context;
    }
}
