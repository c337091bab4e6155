package io.weir.model;

import io.weir.model.SavedText.NoTextException;
import java.io.ByteArrayInputStream;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses a PEM file (RFC 7468). One file may hold both the certificates and the private key, as in HAProxy. */
public final class PemFile {

    private static final Pattern CERTIFICATE =
            Pattern.compile("-----BEGIN (?:X509 |TRUSTED )?(CERTIFICATE|PKCS7)-----([^-]++)-----END ");
    private static final Pattern KEY = Pattern.compile("-----BEGIN PRIVATE KEY-----([^-]++)-----END PRIVATE KEY-----");
    private static final Pattern ANY_KEY = Pattern.compile("-----BEGIN [A-Z0-9 ]{0,40}PRIVATE KEY-----");

    /** The file's text; empty for a binary file. */
    private final String text;

    private final byte[] bytes;

    private PemFile(String text, byte[] bytes) {
        this.text = text;
        this.bytes = bytes;
    }

    public static PemFile of(byte[] bytes) {
        try {
            return new PemFile(SavedText.decode(bytes), bytes);
        } catch (NoTextException binary) {
            return new PemFile("", bytes);
        }
    }

    /** Returns all certificates in file order. A binary (DER) file is accepted too. */
    public List<X509Certificate> certificates() throws CertificateException {
        List<X509Certificate> chain = new ArrayList<>();
        Matcher blocks = CERTIFICATE.matcher(text);
        while (blocks.find()) {
            addAll(chain, decode(blocks.group(2)));
        }
        if (chain.isEmpty() && !text.contains("-----BEGIN ") && bytes.length > 0 && bytes[0] == 0x30) {
            addAll(chain, bytes);
        }
        return List.copyOf(chain);
    }

    private static void addAll(List<X509Certificate> chain, byte[] encoded) throws CertificateException {
        CertificateFactory.getInstance("X.509")
                .generateCertificates(new ByteArrayInputStream(encoded))
                .forEach(certificate -> chain.add((X509Certificate) certificate));
    }

    private static byte[] decode(String base64) throws CertificateException {
        try {
            return Base64.getMimeDecoder().decode(base64);
        } catch (IllegalArgumentException truncated) {
            throw new CertificateException("a part of it is missing", truncated);
        }
    }

    /** The encoded bytes of the first unencrypted PKCS #8 private key. */
    public Optional<byte[]> key() {
        Matcher block = KEY.matcher(text);
        return block.find() ? Optional.of(Base64.getMimeDecoder().decode(block.group(1))) : Optional.empty();
    }

    public boolean hasAnyKey() {
        return ANY_KEY.matcher(text).find();
    }
}
