using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers;
using Google.Protobuf;

namespace CasPaxos.Grpc.Sessions;

/// <summary>
/// The seals of one direction of a session, as described in <c>acceptor.proto</c>. A seal includes the number of its
/// frame, so frames cannot be repeated, left out or reordered. Not safe for concurrent use.
/// </summary>
/// <remarks>
/// For large values, AES-GCM without a plaintext takes a tenth of the time of HMAC-SHA256. But it must never use a
/// nonce twice with the same key. That is ensured: both sides contribute random bytes to the keys of a session, and the
/// frame numbers only rise.
/// </remarks>
#pragma warning disable CA1001 // The finalizer frees the keys, because a late answer may still need them.
internal sealed class FrameSeals
#pragma warning restore CA1001
{
    /// <summary>
    /// The most secrets that a cluster has at a time: while a secret is replaced, the old one and the new one.
    /// </summary>
    public const int SecretsMax = 2;

    /// <summary>The minimum length of a secret, in characters.</summary>
    public const int SecretLengthMin = 32;

    private const int KeyBytes = 32;
    private const int SealBytes = 16;
    private const int NonceBytes = 12;

    private readonly AesGcm[] _keys;
    private readonly byte[] _nonce = new byte[NonceBytes];
    private readonly int _sealing;
    private int _matched;
    private ulong _next;

    /// <param name="keys">The keys of all seals that are accepted.</param>
    /// <param name="sealing">How many of the first keys make seals.</param>
    private FrameSeals(IEnumerable<byte[]> keys, int sealing) =>
        (_keys, _sealing) = ([.. keys.Select(key => new AesGcm(key, SealBytes))], sealing);

    /// <summary>Derives the keys of a session.</summary>
    /// <param name="secrets">The secrets of the cluster that this side knows.</param>
    /// <param name="service">The full name of the service.</param>
    /// <param name="hello">The body of the client's first frame, as it was sent.</param>
    /// <param name="welcome">The body of the server's first frame, as it was sent.</param>
    /// <returns>The seals of the client's frames, and those of the server's frames.</returns>
    public static (FrameSeals Client, FrameSeals Server) Derive(
        IReadOnlyList<string> secrets, string service, ByteString hello, ByteString welcome)
    {
        byte[] salt = [.. hello.Span, .. welcome.Span];
        var info = Encoding.ASCII.GetBytes(service);
        var proved = SecretForms.ToProve(secrets).ToList();
        byte[][] keys =
        [
            .. proved.Union(SecretForms.ToAccept(secrets)).Select(secret => HKDF.DeriveKey(
                HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), 2 * KeyBytes, salt, info)),
        ];
        return (
            new FrameSeals(keys.Select(key => key[..KeyBytes]), proved.Count),
            new FrameSeals(keys.Select(key => key[KeyBytes..]), proved.Count));
    }

    /// <summary>Adds a seal for each secret to the next frame.</summary>
    public void Seal(Frame frame)
    {
        CountOn();
        foreach (var key in _keys.AsSpan(0, _sealing))
        {
            var seal = new byte[SealBytes];
            key.Encrypt(_nonce, plaintext: [], ciphertext: [], seal, frame.Body.Span);
            frame.Seals.Add(UnsafeByteOperations.UnsafeWrap(seal));
        }
    }

    /// <summary>Returns true if this is the next frame, and its sender knows a secret of the cluster.</summary>
    public bool Verify(Frame frame)
    {
        CountOn();
        if (frame.Seals.Count is 0 or > SecretsMax)
        {
            return false;
        }

        Span<byte> expected = stackalloc byte[SealBytes];
        for (var tried = 0; tried < _keys.Length; tried++)
        {
            // Begin with the key of the last frame, so that a frame is usually read only once.
            var key = (_matched + tried) % _keys.Length;
            _keys[key].Encrypt(_nonce, plaintext: [], ciphertext: [], expected, frame.Body.Span);
            foreach (var seal in frame.Seals)
            {
                if (CryptographicOperations.FixedTimeEquals(seal.Span, expected))
                {
                    _matched = key;
                    return true;
                }
            }
        }

        return false;
    }

    private void CountOn() => BinaryPrimitives.WriteUInt64BigEndian(_nonce.AsSpan(NonceBytes - sizeof(ulong)), _next++);
}
