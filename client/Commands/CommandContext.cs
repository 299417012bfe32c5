using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client;

/// <summary>Provides a running command with its options, its connection and its output.</summary>
internal sealed class CommandContext(
    ParseResult parsed, Invocation invocation, Printer printer, Interruption interruption)
{
    public ParseResult Parsed => parsed;

    /// <summary>The original command line. The command that retries an operation is made from it.</summary>
    public IReadOnlyList<string> Arguments => invocation.Arguments;

    public Printer Printer => printer;

    public Interruption Interruption => interruption;

    public CancellationToken Token => interruption.Token;

    public ConnectionSettings Settings { get; } = ConnectionSettings.Read(parsed, invocation.ReadVariable);

    public string? ReadVariable(string name) => invocation.ReadVariable(name);

    public T Get<T>(Argument<T> argument) => parsed.GetRequiredValue(argument);

    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    public bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };

    /// <summary>Prints the result of the command, as JSON or as lines.</summary>
    /// <returns>The exit code.</returns>
    public int Finish(int exitCode, object document, IEnumerable<string> lines)
    {
        if (printer.Json)
        {
            var command = parsed.CommandResult.Command.Name;
            printer.Raw(Documents.Write(Documents.Join(new { command, exitCode }, document)));
        }
        else
        {
            printer.Line(string.Join('\n', lines));
        }

        return exitCode;
    }

    /// <summary>
    /// Connects to the stores themselves: those of --direct, or those of the cluster on this machine.
    /// </summary>
    /// <param name="catalog">The limits of changes; null for the defaults.</param>
    /// <param name="remedies">Null for those of most commands.</param>
    public Task<DirectService> ConnectDirectAsync(ChangeCatalog? catalog = null, Remedies? remedies = null) =>
        DirectService.OpenAsync(FindStores(), Token, catalog, remedies);

    /// <summary>Connects to the service, or fails within a few seconds.</summary>
    public async Task<IRegisterService> ConnectAsync()
    {
        IRegisterService service = Settings switch
        {
            ConnectionSettings.Direct direct => await DirectService.OpenAsync(direct, Token),
            ConnectionSettings.Silos silos => await SiloService.ConnectAsync(silos, Token),
        };
        if (parsed.GetValue(GlobalOptions.Verbose))
        {
            foreach (var warning in service.Warnings)
            {
                printer.Note($"Warning: {warning}");
            }
        }

        return service;
    }

    /// <summary>Returns the stores of --direct, or those of the cluster on this machine.</summary>
    public ConnectionSettings.Direct FindStores() => Settings switch
    {
        ConnectionSettings.Direct direct => direct,
        { Origin: ConnectionOrigin.Context { Cluster.Slots: var (stores, secret) } } => new(
            stores,
            secret is null ? null : NodeAccess.Read(stores, secret, tls: null, Settings.Patience),
            AllowSharedServer: true,
            Settings.Origin,
            Settings.Timeout),
        _ => throw CommandFailedException.Usage(
            "This command talks to the stores themselves. Name one or more of them with --direct: the address of " +
            "a node, or the connection string of a database."),
    };
}
