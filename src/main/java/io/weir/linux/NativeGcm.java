package io.weir.linux;

import static java.lang.foreign.MemorySegment.NULL;
import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.util.Optional;

/**
 * AES-256-GCM from OpenSSL, with a 12-byte nonce and a 16-byte tag. Thread-safe.
 *
 * <p>Java's own AES is too slow, because Weir runs without the C2 compiler.
 */
@SuppressWarnings("restricted") // this package exists for native access
public final class NativeGcm {

    /** The shared instance; empty if libcrypto is not installed. The first use of this field loads the library. */
    public static final Optional<NativeGcm> INSTANCE = load();

    private static final int TAG_BYTES = 16;
    private static final int GET_TAG = 0x10;
    private static final int SET_TAG = 0x11;

    /** OPENSSL_INIT_NO_ATEXIT, which stops libcrypto from freeing its tables at exit while threads still use them. */
    private static final long NO_ATEXIT = 0x80000;

    private final MemorySegment cipher;
    private final NativeFunction create;
    private final NativeFunction init;
    private final NativeFunction update;
    private final NativeFunction finish;
    private final NativeFunction control;
    private final NativeFunction free;

    private NativeGcm(SymbolLookup library) {
        new NativeFunction(library, "OPENSSL_init_crypto", JAVA_INT, JAVA_LONG, ADDRESS).run(NO_ATEXIT, NULL);
        this.cipher =
                (MemorySegment) new NativeFunction(library, "EVP_CIPHER_fetch", ADDRESS, ADDRESS, ADDRESS, ADDRESS)
                        .checkErrno("finding AES-256-GCM", NULL, "AES-256-GCM", NULL);
        this.create = new NativeFunction(library, "EVP_CIPHER_CTX_new", ADDRESS);
        this.init =
                new NativeFunction(library, "EVP_CipherInit", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS, JAVA_INT);
        this.update =
                new NativeFunction(library, "EVP_CipherUpdate", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS, JAVA_INT);
        this.finish = new NativeFunction(library, "EVP_CipherFinal_ex", JAVA_INT, ADDRESS, ADDRESS, ADDRESS);
        this.control =
                new NativeFunction(library, "EVP_CIPHER_CTX_ctrl", JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT, ADDRESS);
        this.free = new NativeFunction(library, "EVP_CIPHER_CTX_free", JAVA_INT, ADDRESS);
    }

    private static Optional<NativeGcm> load() {
        try {
            return Optional.of(new NativeGcm(SymbolLookup.libraryLookup("libcrypto.so.3", Arena.global())));
        } catch (IllegalArgumentException | KernelException missing) {
            return Optional.empty();
        }
    }

    /** Encrypts {@code length} bytes in place, and appends the tag. */
    public void seal(byte[] key, byte[] nonce, byte[] bytes, int offset, int length) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment text = arena.allocate((long) length + TAG_BYTES);
            MemorySegment.copy(bytes, offset, text, JAVA_BYTE, 0, length);
            if (!apply(true, key, nonce, text, arena)) {
                throw new IllegalStateException("libcrypto failed to encrypt a frame");
            }
            MemorySegment.copy(text, JAVA_BYTE, 0, bytes, offset, length + TAG_BYTES);
        }
    }

    /**
     * Decrypts {@code length} bytes that end with the tag.
     *
     * @return the number of bytes written to {@code out}; -1 if the tag is wrong, in which case nothing is written
     */
    public int open(byte[] key, byte[] nonce, byte[] sealed, int length, byte[] out) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment text = arena.allocate(length);
            MemorySegment.copy(sealed, 0, text, JAVA_BYTE, 0, length);
            if (!apply(false, key, nonce, text, arena)) {
                return -1;
            }
            MemorySegment.copy(text, JAVA_BYTE, 0, out, 0, length - TAG_BYTES);
            return length - TAG_BYTES;
        }
    }

    /** Encrypts or decrypts {@code text} in place. {@code text} holds the data, followed by the authentication tag. */
    private boolean apply(boolean encrypt, byte[] key, byte[] nonce, MemorySegment text, Arena arena) {
        int length = (int) text.byteSize() - TAG_BYTES;
        MemorySegment tag = text.asSlice(length);
        MemorySegment written = arena.allocate(JAVA_INT);
        MemorySegment context = (MemorySegment) create.checkErrno("creating a cipher");
        MemorySegment secret = arena.allocateFrom(JAVA_BYTE, key);
        try {
            return init.call(context, cipher, secret, arena.allocateFrom(JAVA_BYTE, nonce), encrypt ? 1 : 0) == 1
                    && update.call(context, text, written, text, length) == 1
                    && (encrypt || control.call(context, SET_TAG, TAG_BYTES, tag) == 1)
                    && finish.call(context, tag, written) == 1
                    && (!encrypt || control.call(context, GET_TAG, TAG_BYTES, tag) == 1);
        } finally {
            secret.fill((byte) 0);
            free.run(context);
        }
    }
}
