package io.weir.cli.commands;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;

/**
 * Handles signals for which the JVM has no public API. This class uses reflection, because direct use of {@code
 * sun.misc} causes a compiler warning. That warning cannot be switched off, and this build treats warnings as errors.
 */
final class SignalHandlers {

    private SignalHandlers() {}

    /** Runs the action on every SIGHUP, which would otherwise end the process. */
    static void onHangup(Runnable action) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            InvocationHandler calls = (proxy, method, arguments) -> dispatch(proxy, method, arguments, action);
            Object listener =
                    Proxy.newProxyInstance(SignalHandlers.class.getClassLoader(), new Class<?>[] {handler}, calls);
            signal.getMethod("handle", signal, handler)
                    .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), listener);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this Java cannot handle SIGHUP", e);
        }
    }

    private static Object dispatch(Object proxy, Method method, Object[] arguments, Runnable action) {
        return switch (method.getName()) {
            case "equals" -> proxy == arguments[0];
            case "hashCode" -> System.identityHashCode(proxy);
            case "toString" -> "SIGHUP";
            default -> {
                action.run();
                yield 0; // the value is ignored, because SignalHandler.handle returns void
            }
        };
    }
}
