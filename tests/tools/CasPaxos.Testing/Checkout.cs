namespace CasPaxos.Testing;

/// <summary>Finds files of the checkout in which the tests were built, such as scripts and pages.</summary>
public static class Checkout
{
    /// <summary>The root folder of the checkout.</summary>
    public static string Root { get; } = FindRoot(AppContext.BaseDirectory);

    /// <summary>Returns the full path of a file or folder.</summary>
    /// <param name="parts">The parts of its path, relative to the root.</param>
    public static string PathOf(params string[] parts) => Path.Combine([Root, .. parts]);

    private static string FindRoot(string folder) =>
        File.Exists(Path.Combine(folder, "CasPaxos.Orleans.sln"))
            ? folder
            : FindRoot(Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("The tests do not run inside a checkout."));
}
