using System.Net.Sockets;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Recognises another product at an address that was meant for PostgreSQL. Npgsql reads the greeting of MariaDB or
/// MySQL as one of its own messages. It can then throw any exception, depending on the greeting's length, so only the
/// server's own answer shows the cause.
/// </summary>
internal static class ProductCheck
{
    /// <summary>A clause without a full stop.</summary>
    public const string Advice =
        "this is not a PostgreSQL server. For MariaDB or MySQL, begin the connection string with " +
        "'Invariant=MySql.Data.MySqlConnector;'";

    private const byte MySqlProtocolVersion = 10;

    /// <summary>PostgreSQL's SSLRequest. It answers with one letter, so nobody waits for a greeting in vain.</summary>
    private static readonly byte[] Question = [0, 0, 0, 8, 4, 210, 22, 47];

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Opens a connection.</summary>
    /// <exception cref="NpgsqlException">Its message is <see cref="Advice"/> if another product answers.</exception>
    public static async Task OpenAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        try
        {
            await connection.OpenAsync(cancellationToken);
        }
        catch (Exception failure)
        {
            if (await IsOtherProductAsync(failure, new(connection.ConnectionString), cancellationToken))
            {
                throw new NpgsqlException(Advice);
            }

            throw;
        }
    }

    /// <summary>
    /// After a failure that leaves it open, connects once more without a login. False if the server does not answer.
    /// </summary>
    public static async Task<bool> IsOtherProductAsync(
        Exception failure, NpgsqlConnectionStringBuilder settings, CancellationToken cancellationToken)
    {
        if (failure is PostgresException || PostgresFailures.IsUnanswered(failure)
            || settings.Host is null or ['/' or '@', ..])
        {
            return false;
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(AnswerTimeout);
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(settings.Host, settings.Port, deadline.Token);
            await client.GetStream().WriteAsync(Question, deadline.Token);
            var answer = new byte[5];
            var count = await client.GetStream().ReadAsync(answer, deadline.Token);

            // A greeting begins with its length, which can equal one of PostgreSQL's three letters.
            return answer.AsSpan(0, count)
                is [not ((byte)'S' or (byte)'N' or (byte)'E'), ..] or [_, 0, 0, 0, MySqlProtocolVersion];
        }
        catch (Exception silence) when (silence is SocketException or IOException or OperationCanceledException
            or ArgumentException)
        {
            return false;
        }
    }
}
