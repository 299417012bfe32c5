namespace CasPaxos.Bench;

/// <summary>What the callers of an application do.</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="Title">The name in the table.</param>
/// <param name="Callers">The number of concurrent calls.</param>
/// <param name="CallAsync">Makes one call. It gets a number that counts the calls.</param>
/// <param name="FirstCalls">So many calls come before the warm-up, to activate all grains.</param>
internal sealed record Workload(
    string Name, string Title, int Callers, Func<Application, long, Task> CallAsync, int FirstCalls = 0)
{
    public const int StoredBytes = 1024;

    private const int ActiveGrains = 1000;

    /// <summary>A prime. Steps of this length visit all stored grains, far from the order of their keys.</summary>
    private const long Stride = 2_147_483_647;

    /// <param name="stored">The number of stored grains. They take turns to wake.</param>
    public static Workload[] All(int stored) =>
    [
        Write("write-one", "write 128 bytes", bytes: 128, callers: 1),
        Write("write", "write 128 bytes", bytes: 128, callers: 64),
        Write("write-4k", "write 4 KiB", bytes: 4096, callers: 64),
        Write("write-32k", "write 32 KiB", bytes: 32_768, callers: 16),
        Edit(orders: 20, callers: 64),
        Edit(orders: 300, callers: 32),
        Edit(orders: 5000, callers: 8),
        Transfer(accounts: 10),
        Transfer(accounts: 1000),
        new("create", "create: activate, write 1 KiB, deactivate", 64, (application, call) =>
            application.Grains.GetGrain<IDocumentGrain>($"c/{call}").WriteAsync(StoredBytes, leaves: true)),
        new("wake", "wake: activate, read 1 KiB, deactivate", 64, (application, call) =>
            WakeAsync(application, StoredKey(call * Stride % stored))),
        new("plain", "activate a grain that has no state", 64, (application, call) =>
            application.Grains.GetGrain<IPlainGrain>($"p/{call}").LeaveAsync()),
    ];

    public static string StoredKey(long number) => $"k/{number}";

    private static Workload Edit(int orders, int callers) => new(
        $"edit-{orders}",
        $"change one of {orders:N0} orders",
        callers,
        (application, call) => application.Grains
            .GetGrain<ICustomerGrain>($"e{orders}/{call % (4 * callers)}").EditAsync(orders, leaves: false),
        4 * callers);

    /// <summary>Payers and payees are different accounts, so there is no deadlock.</summary>
    private static Workload Transfer(int accounts) => new(
        $"transfer-{accounts}",
        $"transaction over two of {accounts:N0} accounts",
        Callers: 16,
        (application, call) => application.Grains.GetGrain<ITellerGrain>(0).TransferAsync(
            payer: 2 * (int)(call % (accounts / 2)), payee: (2 * Random.Shared.Next(accounts / 2)) + 1),
        accounts);

    private static Workload Write(string name, string title, int bytes, int callers) => new(
        name,
        title,
        callers,
        (application, call) => application.Grains
            .GetGrain<IDocumentGrain>($"w{bytes}/{(call < ActiveGrains ? call : Random.Shared.Next(ActiveGrains))}")
            .WriteAsync(bytes, leaves: false),
        ActiveGrains);

    public static async Task WakeAsync(Application application, string key)
    {
        var bytes = await application.Grains.GetGrain<IDocumentGrain>(key).ReadAndLeaveAsync();
        if (bytes != StoredBytes && application.System is not (GrainSystem.None or GrainSystem.Json))
        {
            throw new InvalidDataException($"Grain {key} has {bytes} bytes, but {StoredBytes} were stored.");
        }
    }
}
