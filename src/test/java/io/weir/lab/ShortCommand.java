// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.weir.linux.KernelException;
import io.weir.linux.NativeFunction;
import io.weir.linux.NetworkNamespace;
import io.weir.testing.Run;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Runs a command in a network namespace and waits for it. Uses posix_spawn(3), which is much cheaper than {@link
 * ProcessBuilder} with nsenter.
 */
final class ShortCommand {

    private static final int O_RDONLY = 0;
    private static final int O_WRONLY_APPEND = 0x401;
    private static final int MFD_CLOEXEC = 1;
    private static final int EINTR = 4;

    /** The size of posix_spawn_file_actions_t. */
    private static final int ACTIONS_BYTES = 80;

    private static final NativeFunction INIT = NativeFunction.libc("posix_spawn_file_actions_init", JAVA_INT, ADDRESS);
    private static final NativeFunction ADD_OPEN = NativeFunction.libc(
            "posix_spawn_file_actions_addopen", JAVA_INT, ADDRESS, JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT);
    private static final NativeFunction ADD_DUP2 =
            NativeFunction.libc("posix_spawn_file_actions_adddup2", JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT);
    private static final NativeFunction ADD_CLOSE_FROM =
            NativeFunction.libc("posix_spawn_file_actions_addclosefrom_np", JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction DESTROY =
            NativeFunction.libc("posix_spawn_file_actions_destroy", JAVA_INT, ADDRESS);
    private static final NativeFunction SPAWN =
            NativeFunction.libc("posix_spawnp", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS);
    private static final NativeFunction WAITPID = NativeFunction.libc("waitpid", JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction MEMFD_CREATE = NativeFunction.libc("memfd_create", JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction CLOSE = NativeFunction.libc("close", JAVA_INT, JAVA_INT);

    private static final List<String> ENVIRONMENT = System.getenv().entrySet().stream()
            .map(variable -> variable.getKey() + "=" + variable.getValue())
            .toList();

    private ShortCommand() {}

    /** Runs a command that must succeed, and returns what it wrote to stdout and stderr. */
    static String run(Path namespace, String input, String... argv) {
        String command = (String.join(" ", argv) + " " + input).strip() + " in " + namespace.getFileName();
        Result result;
        try {
            result = NetworkNamespace.run(namespace, () -> runInCurrentNamespace(input, List.of(argv)));
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        } catch (Exception e) {
            throw new IllegalStateException("cannot run " + command, e);
        }
        if (!result.succeeded()) {
            throw new IllegalStateException(command + " failed: " + result.output());
        }
        return result.output().replace(Run.NAMESPACE_RACE, "");
    }

    private record Result(boolean succeeded, String output) {}

    private static Result runInCurrentNamespace(String input, List<String> argv) throws IOException {
        try (Arena arena = Arena.ofConfined();
                MemoryFile in = MemoryFile.create(arena);
                MemoryFile out = MemoryFile.create(arena)) {
            Files.writeString(in.path(), input);
            int status = awaitExit(arena, spawn(arena, argv, in.path(), out.path()));
            return new Result(status == 0, new String(Files.readAllBytes(out.path()), UTF_8));
        }
    }

    /** Starts the process and returns its PID. */
    private static int spawn(Arena arena, List<String> argv, Path in, Path out) {
        MemorySegment actions = arena.allocate(ACTIONS_BYTES, ADDRESS.byteAlignment());
        callOrThrow(INIT, actions);
        try {
            callOrThrow(ADD_OPEN, actions, 0, arena.allocateFrom(in.toString()), O_RDONLY, 0);
            callOrThrow(ADD_OPEN, actions, 1, arena.allocateFrom(out.toString()), O_WRONLY_APPEND, 0);
            callOrThrow(ADD_DUP2, actions, 1, 2);
            // Java does not set close-on-exec, so the command would otherwise keep the test's sockets open.
            callOrThrow(ADD_CLOSE_FROM, actions, 3);
            MemorySegment pid = arena.allocate(JAVA_INT);
            MemorySegment program = arena.allocateFrom(argv.getFirst());
            callOrThrow(
                    SPAWN,
                    pid,
                    program,
                    actions,
                    MemorySegment.NULL,
                    toCStringArray(arena, argv),
                    toCStringArray(arena, ENVIRONMENT));
            return pid.get(JAVA_INT, 0);
        } finally {
            DESTROY.run(actions);
        }
    }

    /** Returns the wait status, which is 0 only if the process exited with status 0. */
    private static int awaitExit(Arena arena, int pid) {
        MemorySegment status = arena.allocate(JAVA_INT);
        long result;
        do {
            result = WAITPID.callErrno(pid, status, 0);
        } while (result == -EINTR);
        if (result < 0) {
            throw new KernelException("waitpid", (int) -result);
        }
        return status.get(JAVA_INT, 0);
    }

    /** Calls a posix_spawn function. These functions return an error number instead of setting errno. */
    private static void callOrThrow(NativeFunction function, Object... arguments) {
        int error = function.call(arguments);
        if (error != 0) {
            throw new KernelException(function.toString(), error);
        }
    }

    /** Returns a NULL-terminated array of C strings. */
    private static MemorySegment toCStringArray(Arena arena, List<String> strings) {
        MemorySegment array = arena.allocate(ADDRESS, strings.size() + 1);
        for (int i = 0; i < strings.size(); i++) {
            array.setAtIndex(ADDRESS, i, arena.allocateFrom(strings.get(i)));
        }
        return array;
    }

    private record MemoryFile(int descriptor) implements AutoCloseable {

        static MemoryFile create(Arena arena) {
            return new MemoryFile(
                    (int) MEMFD_CREATE.checkErrno("memfd_create", arena.allocateFrom("command"), MFD_CLOEXEC));
        }

        Path path() {
            return Path.of("/proc/self/fd/" + descriptor);
        }

        @Override
        public void close() {
            CLOSE.run(descriptor);
        }
    }
}
