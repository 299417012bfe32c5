using System.Net.Sockets;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Recognises MariaDB and MySQL at an address that was meant for PostgreSQL. Npgsql reads their greeting as one of its
/// own messages, and its error then depends on the greeting's length.
/// </summary>
internal static class MySqlGreeting
{
    private const byte ProtocolVersion = 10;

    /// <summary>PostgreSQL's SSLRequest. It answers with one letter, so nobody waits for a greeting in vain.</summary>
    private static readonly byte[] Question = [0, 0, 0, 8, 4, 210, 22, 47];

    /// <summary>Connects once more, without a login. False if the server does not answer in time.</summary>
    public static async Task<bool> ArrivesAsync(NpgsqlConnectionStringBuilder settings, CancellationToken deadline)
    {
        if (settings.Host is null or ['/' or '@', ..])
        {
            return false;
        }

        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(settings.Host, settings.Port, deadline);
            await client.GetStream().WriteAsync(Question, deadline);
            var answer = new byte[5];
            var count = await client.GetStream().ReadAsync(answer, deadline);
            return answer.AsSpan(0, count) is [_, 0, 0, 0, ProtocolVersion];
        }
        catch (Exception failure) when (failure is SocketException or IOException or OperationCanceledException
            or ArgumentException)
        {
            return false;
        }
    }
}
