using System.CommandLine;
using System.Data.Common;
using CasPaxos.AdoNet;
using CasPaxos.Orleans.Storage;
using CasPaxos.Postgres;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>Lets a replica in Orleans' ADO.NET grain storage serve from the server to which it was moved.</summary>
internal static class ConfirmMoveCommand
{
    private const string Variable = "CASPAXOS_MOVED_DATABASE";

    private static readonly Option<string> Incarnation = new("--incarnation")
    {
        Description = "The Incarnation of the replica, as the silos' settings and its refusal name it.",
        HelpName = "GUID",
        Required = true,
    };

    private static readonly Option<string?> Database = new("--database")
    {
        Description = $"The connection string of the new database with Orleans' table. Default: {Variable}.",
        HelpName = "CONNECTION",
    };

    public static Command Create() => CommandLineProgram.Of(
        "confirm-move",
        "States that the database of a replica in ADO.NET grain storage has moved with all its commits, and that " +
        "the former one has stopped for good. Otherwise acknowledged writes may be lost. Needs no --direct. Exit " +
        "code 3 if the database has nothing to confirm.",
        RunAsync,
        Incarnation, Database);

    private static async Task<int> RunAsync(CommandContext context)
    {
        if (!Guid.TryParse(context.Get(Incarnation), out var incarnation))
        {
            throw CommandFailedException.Usage(
                "--incarnation must be a GUID, such as 0e3b8c52-6f0a-4d0e-9f0b-5a7c1f2d9e64.");
        }

        await using var connection = Describe(context.Get(Database) ?? context.ReadVariable(Variable));
        var isOpen = false;
        try
        {
            await (connection is NpgsqlConnection postgres
                ? ProductCheck.OpenAsync(postgres, context.Token)
                : connection.OpenAsync(context.Token));
            isOpen = true;
            await using var command = connection.CreateCommand();
#pragma warning disable CA2100 // Only a GUID is inserted.
            command.CommandText = StorageServerRow.DeletionOf(incarnation);
#pragma warning restore CA2100
            return await command.ExecuteNonQueryAsync(context.Token) > 0
                ? context.Finish(
                    ExitCodes.Applied,
                    new { incarnation },
                    [$"The replica {incarnation} may serve from this database. Never start its former one again."])
                : throw new CommandFailedException(
                    ExitCodes.Absent,
                    $"This database records no former server of the replica {incarnation}. Either the move is " +
                    "confirmed already, or the replica is in another database.");
        }
        catch (DbException failure)
        {
            throw new CommandFailedException(
                ExitCodes.Failed,
                $"{(isOpen ? "The table OrleansStorage cannot be changed" : "The database cannot be used")}. " +
                $"Check {Database.Name}, and repeat the command. {CommandRunner.Causes(failure)}.");
        }
    }

    private static DbConnection Describe(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            throw CommandFailedException.Usage($"The database is missing: add {Database.Name}, or set {Variable}.");
        }

        var (invariant, remainder) = ConnectionInvariant.Split(text.Trim());
        DbConnection connection;
        try
        {
            connection = invariant is null
                ? new NpgsqlConnection()
                : AdoNetDriver.Find(invariant).Load().CreateConnection()!;
        }
        catch (ArgumentException wrong)
        {
            throw CommandFailedException.Usage($"{Database.Name} {wrong.Message}");
        }

        try
        {
            connection.ConnectionString = ConnectionForms.ForDriver(remainder);
            return connection;
        }
        catch (Exception failure) when (failure is ArgumentException or FormatException)
        {
            // Leave out the driver's message, because it may quote a password.
            connection.Dispose();
            throw CommandFailedException.Usage(
                $"The connection string of {Database.Name} cannot be read. Write it as Host=db4;Database=app;" +
                $"Username=me. {Connections.OtherProducts}");
        }
    }
}
