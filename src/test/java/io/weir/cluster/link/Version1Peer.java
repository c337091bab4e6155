package io.weir.cluster.link;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.KDF;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.HKDFParameterSpec;

/**
 * An independent implementation of version 1 of the cluster protocol, as it was released. It shares no protocol code
 * with Weir, so that changes to Weir cannot affect it.
 *
 * <p>The frame types are 0 (identity), 1 (data), 2 (acknowledgement request) and 3 (acknowledgement).
 */
final class Version1Peer {

    private static final byte[] MAGIC = "WEIR".getBytes(StandardCharsets.US_ASCII);
    private static final int NONCE_BYTES = 32;
    private static final int HELLO_BYTES = 47;
    private static final int REPLY_BYTES = 46;

    private final byte[] key;
    private final byte[] identity;
    private final SecureRandom random;
    private final InputStream in;
    private final OutputStream out;
    private SecretKey sendKey;
    private SecretKey receiveKey;
    private long framesSent;
    private long framesReceived;

    Version1Peer(byte[] key, byte[] identity, SecureRandom random, InputStream in, OutputStream out) {
        this.key = key.clone();
        this.identity = identity.clone();
        this.random = random;
        this.in = in;
        this.out = out;
    }

    /** Runs the client side of the handshake, and returns the server's identity. */
    byte[] connect(LinkKind kind) throws IOException, GeneralSecurityException {
        byte[] hello = ByteBuffer.allocate(HELLO_BYTES)
                .put(MAGIC)
                .put((byte) 1)
                .put((byte) kind.ordinal())
                .put((byte) 1)
                .put(nonce())
                .putLong(keyId())
                .array();
        out.write(hello);
        out.flush();
        byte[] reply = read(REPLY_BYTES);
        if (!Arrays.equals(reply, 0, 4, MAGIC, 0, 4) || reply[4] != 1 || reply[5] != 0) {
            throw new IOException("refused by a node of version " + reply[4] + " with verdict " + reply[5]);
        }
        derive(hello, reply, "weir link by caller", "weir link by called");
        byte[] peer = receive(0);
        send(0, identity);
        return peer;
    }

    /** Runs the server side of the handshake, and returns the client's identity. */
    byte[] accept() throws IOException, GeneralSecurityException {
        byte[] hello = read(HELLO_BYTES);
        if (!Arrays.equals(hello, 0, 4, MAGIC, 0, 4) || hello[4] != 1 || hello[5] > 2 || hello[6] != 1) {
            throw new IOException("the caller does not speak version 1");
        }
        byte[] reply = ByteBuffer.allocate(REPLY_BYTES)
                .put(MAGIC)
                .put((byte) 1)
                .put((byte) 0)
                .putLong(ByteBuffer.wrap(hello).getLong(HELLO_BYTES - Long.BYTES))
                .put(nonce())
                .array();
        out.write(reply);
        derive(hello, reply, "weir link by called", "weir link by caller");
        send(0, identity);
        return receive(0);
    }

    void send(int type, byte[] content) throws IOException, GeneralSecurityException {
        ByteArrayOutputStream plaintext = new ByteArrayOutputStream();
        plaintext.write(type);
        plaintext.writeBytes(content);
        byte[] ciphertext = cipher(Cipher.ENCRYPT_MODE, sendKey, framesSent++).doFinal(plaintext.toByteArray());
        out.write(ByteBuffer.allocate(Integer.BYTES).putInt(ciphertext.length).array());
        out.write(ciphertext);
        out.flush();
    }

    /** The content of the next frame, which must have this type. */
    byte[] receive(int type) throws IOException, GeneralSecurityException {
        int length = new DataInputStream(in).readInt();
        byte[] plaintext =
                cipher(Cipher.DECRYPT_MODE, receiveKey, framesReceived++).doFinal(read(length));
        if (plaintext[0] != type) {
            throw new IOException("unexpected frame type " + plaintext[0]);
        }
        return Arrays.copyOfRange(plaintext, 1, plaintext.length);
    }

    private static Cipher cipher(int mode, SecretKey key, long frameNumber) throws GeneralSecurityException {
        Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
        byte[] nonce = ByteBuffer.allocate(12).putLong(4, frameNumber).array();
        cipher.init(mode, key, new GCMParameterSpec(128, nonce));
        return cipher;
    }

    private void derive(byte[] hello, byte[] reply, String sendPurpose, String receivePurpose)
            throws GeneralSecurityException {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        digest.update(hello);
        byte[] salt = digest.digest(reply);
        sendKey = derive(salt, sendPurpose);
        receiveKey = derive(salt, receivePurpose);
    }

    private SecretKey derive(byte[] salt, String purpose) throws GeneralSecurityException {
        HKDFParameterSpec.Builder extract =
                HKDFParameterSpec.ofExtract().addIKM(key).addSalt(salt);
        return KDF.getInstance("HKDF-SHA256")
                .deriveKey("AES", extract.thenExpand(purpose.getBytes(StandardCharsets.US_ASCII), 32));
    }

    private long keyId() throws GeneralSecurityException {
        return ByteBuffer.wrap(derive(new byte[0], "weir key name").getEncoded())
                .getLong();
    }

    private byte[] nonce() {
        byte[] nonce = new byte[NONCE_BYTES];
        random.nextBytes(nonce);
        return nonce;
    }

    private byte[] read(int length) throws IOException {
        byte[] data = in.readNBytes(length);
        if (data.length < length) {
            throw new IOException("the peer closed the connection");
        }
        return data;
    }
}
