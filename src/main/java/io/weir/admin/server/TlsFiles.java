package io.weir.admin.server;

import io.weir.model.AdminApi;
import io.weir.model.KeyFile;
import io.weir.model.PemFile;
import io.weir.model.UnusableFileException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** Loads a certificate chain and its private key from PEM files. One file can hold both. */
final class TlsFiles {

    private TlsFiles() {}

    /**
     * @throws UnusableFileException if a file's content is invalid; the message has the path and the reason
     * @throws IllegalStateException if a file cannot be read
     */
    static SSLContext context(AdminApi.Tls files) {
        List<X509Certificate> chain = chain(files.certificate());
        PrivateKey key = key(files.key(), chain.getFirst().getPublicKey().getAlgorithm());
        requirePair(files, chain, key);
        try {
            char[] password = new char[0]; // empty, because the key store exists only in memory
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, password);
            store.setKeyEntry("admin", key, password, chain.toArray(X509Certificate[]::new));
            KeyManagerFactory managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            managers.init(store, password);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(managers.getKeyManagers(), null, null);
            return context;
        } catch (GeneralSecurityException | IOException e) {
            throw new UnusableFileException(
                    "the TLS key " + files.key() + " does not match " + files.certificate() + ": " + e.getMessage(), e);
        }
    }

    private static List<X509Certificate> chain(Path file) {
        String subject = "the TLS certificate " + file;
        PemFile pem = read(file);
        try {
            List<X509Certificate> chain = pem.certificates();
            if (chain.isEmpty()) {
                throw new UnusableFileException(subject + " contains no certificate"
                        + (pem.hasAnyKey()
                                ? ", only a key: are :cert and :key swapped?"
                                : ": use PEM format, with the certificate first and then its chain"));
            }
            chain.getFirst().checkValidity();
            return chain;
        } catch (CertificateExpiredException e) {
            throw new UnusableFileException(subject + " has expired: renew it (" + e.getMessage() + ")", e);
        } catch (CertificateNotYetValidException e) {
            throw new UnusableFileException(
                    subject + " is not valid yet: is the clock right? (" + e.getMessage() + ")", e);
        } catch (GeneralSecurityException e) {
            throw new UnusableFileException(subject + " is invalid: " + e.getMessage(), e);
        }
    }

    private static PrivateKey key(Path file, String algorithm) {
        PemFile pem = read(file);
        String advice = pem.hasAnyKey()
                ? "convert it with openssl pkcs8 -topk8 -nocrypt -in " + file
                : "name the PEM file that has the key";
        String noKey = "the TLS key " + file + " has no 'BEGIN PRIVATE KEY': " + advice;
        try {
            byte[] encoded = pem.key().orElseThrow(() -> new UnusableFileException(noKey));
            return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(encoded));
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new UnusableFileException(
                    "the TLS key " + file + " does not have the type of its certificate's key, " + algorithm, e);
        }
    }

    /** Throws if the key does not match the certificate. Java would load such a key, then fail every handshake. */
    private static void requirePair(AdminApi.Tls files, List<X509Certificate> chain, PrivateKey key) {
        if (isPair(chain.getFirst().getPublicKey(), key)) {
            return;
        }
        boolean matchesLater = chain.stream().anyMatch(certificate -> isPair(certificate.getPublicKey(), key));
        throw new UnusableFileException("the TLS key " + files.key()
                + (matchesLater
                        ? " belongs to a later certificate in " + files.certificate() + ": put that one first"
                        : " does not belong to the certificate " + files.certificate()
                                + ": use that certificate's key"));
    }

    private static boolean isPair(PublicKey publicKey, PrivateKey privateKey) {
        if (publicKey instanceof RSAKey rsaPublic && privateKey instanceof RSAKey rsaPrivate) {
            return rsaPublic.getModulus().equals(rsaPrivate.getModulus());
        }
        try {
            Signature signature = Signature.getInstance(
                    switch (privateKey.getAlgorithm()) {
                        case "EC" -> "SHA256withECDSA";
                        case "DSA" -> "SHA256withDSA";
                        default -> privateKey.getAlgorithm();
                    });
            byte[] text = {1, 2, 3};
            signature.initSign(privateKey);
            signature.update(text);
            byte[] signed = signature.sign();
            signature.initVerify(publicKey);
            signature.update(text);
            return signature.verify(signed);
        } catch (GeneralSecurityException differentAlgorithms) {
            return false;
        }
    }

    private static PemFile read(Path file) {
        try {
            return PemFile.of(KeyFile.read(file));
        } catch (AccessDeniedException e) {
            throw new IllegalStateException("the TLS file " + file + " " + KeyFile.NOT_READABLE, e);
        } catch (IOException e) {
            throw new IllegalStateException("the TLS file " + file + " cannot be read: " + KeyFile.reason(e), e);
        }
    }
}
