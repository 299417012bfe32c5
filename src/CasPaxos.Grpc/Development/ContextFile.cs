using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Grpc.Development;

/// <summary>
/// The file through which the command line finds a development cluster on this machine: that of <c>local</c>, or one
/// of <see cref="LocalApplications"/>.
/// </summary>
internal static class ContextFile
{
    /// <summary>The environment variable with the path of the file, if it is not the default one.</summary>
    public const string Variable = "CASPAXOS_CONTEXT";

    private static readonly JsonSerializerOptions Format = new(JsonSerializerDefaults.Web)
    {
        TypeInfoResolver = ReflectedJson.Resolver,
        WriteIndented = true,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>The path of the file; null if there is neither the variable nor a home folder.</summary>
    public static string? FindPath(Func<string, string?> environment)
    {
        if (environment(Variable) is { } named && !string.IsNullOrWhiteSpace(named))
        {
            return Path.GetFullPath(PathText.Read(named));
        }

        var folder = Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        return folder.Length == 0 ? null : Path.Combine(folder, "caspaxos", "context.json");
    }

    /// <summary>Reads the file; null if there is none. The cluster in it may have ended.</summary>
    /// <exception cref="ContextException">The file cannot be read, or has an unknown format.</exception>
    public static LocalContext? Read(string path)
    {
        try
        {
            using var document = JsonDocument.Parse(SmallFile.ReadBytes(path, SmallFile.DocumentBytesMax));

            // Read the version first, because the other fields depend on it.
            return document.RootElement.ValueKind == JsonValueKind.Object
                && document.RootElement.TryGetProperty("version", out var written)
                && written.ValueKind == JsonValueKind.Number && written.TryGetInt32(out var version)
                ? Read(path, document, version)
                : throw new ContextException($"{path} is not a context file: it has no version. Remove it.");
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ContextException($"The context file {path} cannot be read: {failure.Message}");
        }
        catch (JsonException malformed)
        {
            throw new ContextException($"The context file {path} is malformed; remove it. {malformed.Message}");
        }
    }

    /// <summary>Writes the file in one step, and replaces an existing one.</summary>
    /// <exception cref="ContextException">The file cannot be written.</exception>
    public static void Write(string path, LocalContext context)
    {
        const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        var unfinished = $"{path}.{Guid.NewGuid():n}";
        try
        {
            var folder = Path.GetDirectoryName(path)!;
            _ = OperatingSystem.IsWindows()
                ? Directory.CreateDirectory(folder)
                : Directory.CreateDirectory(folder, Owner);
            using (var file = PrivateFile.OpenNew(unfinished))
            {
                JsonSerializer.Serialize(file, context, Format);
            }

            BusyFiles.Move(unfinished, path, overwrite: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (File.Exists(unfinished))
            {
                File.Delete(unfinished);
            }

            throw new ContextException($"The context file {path} cannot be written: {failure.Message}");
        }
    }

    /// <summary>Removes the file if it still describes this cluster.</summary>
    public static void Remove(string path, LocalContext context)
    {
        try
        {
            if (Read(path) is { } found && found.ProcessMark == context.ProcessMark
                && found.ProcessId == context.ProcessId)
            {
                File.Delete(path);
            }
        }
        catch (Exception failure) when (failure is ContextException or IOException or UnauthorizedAccessException)
        {
            // The file stays. Its readers see that the process has ended.
        }
    }

    private static LocalContext Read(string path, JsonDocument document, int version) =>
        version == LocalContext.CurrentVersion
            ? document.Deserialize<LocalContext>(Format) ?? throw new JsonException("it is empty.")
            : throw new ContextException(
                $"The context file {path} has version {version}, but this program supports only version " +
                $"{LocalContext.CurrentVersion}. Use the silo and the client of the same release.");
}

/// <summary>The context file cannot be used. The message names the file, the reason and the remedy.</summary>
internal sealed class ContextException(string message) : Exception(message);
