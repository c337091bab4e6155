package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;

/** Loads libbpf and captures its log, so that exceptions can include it and nothing is printed. */
@SuppressWarnings("restricted") // this package exists for native access
public final class Libbpf {

    public static final SymbolLookup SYMBOLS = LibbpfLibrary.load();

    /** The buffer size for one libbpf message. It is large because a message can be a whole BPF verifier log. */
    private static final int LINE_BYTES = 1 << 20;

    private static final int LEVEL_INFO = 1;

    private static final ScopedValue<StringBuilder> MESSAGES = ScopedValue.newInstance();
    private static final NativeFunction FORMAT =
            NativeFunction.libc("vsnprintf", JAVA_INT, ADDRESS, JAVA_LONG, JAVA_LONG, JAVA_LONG);

    static {
        try {
            // The C callback takes (level, format, va_list). On x86-64 and arm64, a va_list is a pointer. Declare both
            // pointers as longs, which is cheaper: libbpf sends thousands of debug messages that we discard.
            FunctionDescriptor signature = FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG);
            MethodHandle print = MethodHandles.lookup().findStatic(Libbpf.class, "print", signature.toMethodType());
            MemorySegment callback = Linker.nativeLinker().upcallStub(print, signature, Arena.global());
            NativeFunction.libbpfPointer("libbpf_set_print", ADDRESS).run(callback);
        } catch (Throwable t) {
            throw NativeFunction.failed("libbpf_set_print", t);
        }
    }

    private Libbpf() {}

    /** The log callback for libbpf. It must not throw, because an exception in an upcall terminates the JVM. */
    private static int print(int level, long format, long arguments) {
        if (level > LEVEL_INFO || !MESSAGES.isBound()) {
            return 0;
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment line = arena.allocate(LINE_BYTES);
            int length = FORMAT.call(line, (long) LINE_BYTES, format, arguments);
            if (length > 0) {
                MESSAGES.get().append(line.getString(0));
            }
            return length;
        } catch (Throwable t) {
            return 0;
        }
    }

    /** Runs {@code call}, and collects this thread's libbpf messages in {@code log}. */
    public static <T> T captureLog(StringBuilder log, ScopedValue.CallableOp<T, RuntimeException> call) {
        return ScopedValue.where(MESSAGES, log).call(call);
    }

    /** Allocates one of libbpf's option structs, which all begin with their own size. */
    public static MemorySegment options(int bytes) {
        MemorySegment options = NativeFunction.struct(bytes);
        options.set(JAVA_LONG, 0, bytes);
        return options;
    }
}
