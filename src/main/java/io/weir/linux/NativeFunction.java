package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.AddressLayout;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.util.List;
import java.util.Set;

/**
 * Calls a function of a C library. A call takes about a microsecond, because the arguments are boxed. Frequent callers
 * use {@link #fastHandle} instead.
 *
 * <p>A pointer argument may be a String or a heap segment. The function then gets a native copy that lasts only for
 * the call, so it must not keep the pointer. A heap segment is copied back afterwards.
 *
 * <p>All functions share one native signature, because generating the classes for forty signatures would take a fifth
 * of the startup time. One signature is enough on 64-bit Linux: each integer or pointer is passed in its own word, even
 * to a variadic function, and a C function ignores extra arguments.
 */
@SuppressWarnings("restricted") // this package exists for native access
public final class NativeFunction {

    private static final Linker LINKER = Linker.nativeLinker();
    private static final StructLayout STATE = Linker.Option.captureStateLayout();
    private static final long ERRNO = STATE.byteOffset(MemoryLayout.PathElement.groupElement("errno"));

    /** Receives errno if the caller does not need it, which saves an allocation. Nothing reads this memory. */
    private static final MemorySegment IGNORED_STATE = Arena.global().allocate(STATE);

    private static final int MAX_ARGS = 7;

    /**
     * Calls any native function. Integers are passed as pointers, rather than the reverse, because Java keeps a memory
     * segment alive only if it is passed as a pointer.
     */
    private static final MethodHandle CALL = LINKER.downcallHandle(
            FunctionDescriptor.of(JAVA_LONG, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS),
            Linker.Option.captureCallState("errno"),
            Linker.Option.firstVariadicArg(MAX_ARGS));

    private final String name;
    private final MemorySegment address;
    private final MemoryLayout result;
    private final List<MemoryLayout> parameters;

    private record Result(Object value, int errno) {}

    public NativeFunction(SymbolLookup symbols, String name, MemoryLayout result, MemoryLayout... parameters) {
        if (parameters.length > MAX_ARGS
                || !List.of(JAVA_INT, JAVA_LONG, ADDRESS).contains(result)) {
            throw new IllegalArgumentException(
                    name + " must take at most " + MAX_ARGS + " arguments, and return an int, a long or a pointer");
        }
        this.name = name;
        this.address = address(symbols, name);
        this.result = result;
        this.parameters = List.of(parameters);
    }

    /** Declares a libbpf function that returns a non-negative int on success, or -errno. */
    public static NativeFunction libbpfInt(String name, MemoryLayout... arguments) {
        return new NativeFunction(Libbpf.SYMBOLS, name, JAVA_INT, arguments);
    }

    /** Declares a libbpf function that returns a pointer on success, or returns NULL and sets errno. */
    public static NativeFunction libbpfPointer(String name, MemoryLayout... arguments) {
        return new NativeFunction(Libbpf.SYMBOLS, name, ADDRESS, arguments);
    }

    /** Declares a libc function that returns -1 and sets errno when it fails. */
    public static NativeFunction libc(String name, MemoryLayout result, MemoryLayout... arguments) {
        return new NativeFunction(LINKER.defaultLookup(), name, result, arguments);
    }

    /**
     * Returns a fast handle for a libbpf function. The handle's signature is always {@code int (int, pointer,
     * pointer, long)}. A C function with fewer parameters ignores the extra arguments.
     */
    public static MethodHandle fastHandle(String name) {
        return LINKER.downcallHandle(
                address(Libbpf.SYMBOLS, name), FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, ADDRESS, JAVA_LONG));
    }

    /** Allocates a zeroed, 8-byte aligned struct on the heap. */
    public static MemorySegment struct(int bytes) {
        return MemorySegment.ofArray(new long[Math.ceilDiv(bytes, Long.BYTES)]).asSlice(0, bytes);
    }

    public static MemorySegment ints(int... values) {
        return MemorySegment.ofArray(values);
    }

    /** Calls a libbpf function, and returns its non-negative result or -errno. */
    public int call(Object... arguments) {
        return (int) invoke(arguments, IGNORED_STATE);
    }

    /** Calls a function that returns a pointer. A NULL result is not treated as an error. */
    public MemorySegment pointer(Object... arguments) {
        return (MemorySegment) invoke(arguments, IGNORED_STATE);
    }

    public void run(Object... arguments) {
        invoke(arguments, IGNORED_STATE);
    }

    public int check(String operation, Object... arguments) {
        return checkExcept(Set.of(), operation, arguments);
    }

    /** Calls a libbpf function. Returns -errno for an {@code expected} error, and throws for any other error. */
    public int checkExcept(Set<Integer> expected, String operation, Object... arguments) {
        StringBuilder log = new StringBuilder();
        int result = Libbpf.captureLog(log, () -> call(arguments));
        if (result < 0 && !expected.contains(-result)) {
            throw new KernelException(operation, result, log.toString());
        }
        return result;
    }

    /** Calls a function that sets errno. Throws a {@link KernelException} on a NULL or negative result. */
    public Object checkErrno(String operation, Object... arguments) {
        StringBuilder log = new StringBuilder();
        Result result = Libbpf.captureLog(log, () -> invokeWithErrno(arguments));
        if (isFailure(result.value())) {
            throw new KernelException(operation, result.errno(), log.toString());
        }
        return result.value();
    }

    /** Calls a libc function, and returns its result or -errno. */
    public long callErrno(Object... arguments) {
        Result result = invokeWithErrno(arguments);
        return isFailure(result.value()) ? -result.errno() : ((Number) result.value()).longValue();
    }

    private Result invokeWithErrno(Object[] arguments) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment state = arena.allocate(STATE);
            return new Result(invoke(arguments, state), state.get(JAVA_INT, ERRNO));
        }
    }

    private Object invoke(Object[] arguments, MemorySegment state) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment[] words = words(arguments, arena);
            long returned = (long) CALL.invokeExact(
                    address, state, words[0], words[1], words[2], words[3], words[4], words[5], words[6]);
            for (int i = 0; i < arguments.length; i++) {
                if (arguments[i] instanceof MemorySegment memory && !memory.isNative()) {
                    memory.copyFrom(words[i]);
                }
            }
            return decode(returned);
        } catch (Throwable t) {
            throw failed(name, t);
        }
    }

    private Object decode(long returned) {
        if (result instanceof ValueLayout.OfInt) {
            return (int) returned; // for an int result, the upper 32 bits of the register are undefined
        }
        return result instanceof AddressLayout ? MemorySegment.ofAddress(returned) : returned;
    }

    private MemorySegment[] words(Object[] arguments, Arena arena) {
        if (arguments.length != parameters.size()) {
            throw new IllegalArgumentException("it takes " + parameters.size() + " arguments, not " + arguments.length);
        }
        MemorySegment[] words = new MemorySegment[MAX_ARGS];
        for (int i = 0; i < MAX_ARGS; i++) {
            words[i] = i < arguments.length ? word(parameters.get(i), arguments[i], arena) : MemorySegment.NULL;
        }
        return words;
    }

    private static MemorySegment word(MemoryLayout parameter, Object argument, Arena arena) {
        if (parameter instanceof AddressLayout) {
            return argument instanceof String text
                    ? arena.allocateFrom(text)
                    : offHeap((MemorySegment) argument, arena);
        }
        if (parameter instanceof ValueLayout.OfBoolean) {
            return MemorySegment.ofAddress((boolean) argument ? 1 : 0);
        }
        if (parameter instanceof ValueLayout.OfLong && argument instanceof Long number) {
            return MemorySegment.ofAddress(number);
        }
        return MemorySegment.ofAddress((int) argument);
    }

    public static MemorySegment offHeap(MemorySegment memory, Arena arena) {
        return memory.isNative() ? memory : arena.allocate(memory.byteSize(), 8).copyFrom(memory);
    }

    /** Wraps an exception from a native call. C code cannot throw, so the function's Java declaration must be wrong. */
    public static RuntimeException failed(String name, Throwable cause) {
        return new IllegalStateException("calling " + name, cause);
    }

    private static boolean isFailure(Object result) {
        return result instanceof MemorySegment pointer
                ? pointer.address() == 0 || pointer.address() == -1
                : ((Number) result).longValue() < 0;
    }

    private static MemorySegment address(SymbolLookup symbols, String name) {
        return symbols.find(name)
                .orElseThrow(() -> new KernelException("finding " + name + " in libbpf or libc", Errno.ENOSYS));
    }
}
