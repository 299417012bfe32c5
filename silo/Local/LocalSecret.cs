using System.Security.Cryptography;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Silo;

/// <summary>The secrets of a development cluster, in files that only their owner can read.</summary>
internal static class LocalSecret
{
    /// <summary>Reads the secret in a file. If there is no file, creates it with a random secret.</summary>
    public static async Task<string> FindAsync(string file, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!File.Exists(file))
        {
            await using var writer = new StreamWriter(PrivateFile.OpenNew(file));
            await writer.WriteAsync(RandomNumberGenerator.GetHexString(64, lowercase: true));
        }

        try
        {
            return SmallFile.ReadText(file, SmallFile.SecretBytesMax);
        }
        catch (FileTooLargeException large)
        {
            throw new IOException($"The secret in {file} cannot be read. {large.Message}", large);
        }
    }
}
