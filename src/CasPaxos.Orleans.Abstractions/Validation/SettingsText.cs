using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans.Validation;

/// <summary>
/// Takes settings as people give them: a secret may be in a file, and an address may have white space around it.
/// </summary>
internal static class SettingsText
{
    private const string FileSuffix = "File";

    /// <summary>
    /// Addresses and the like. Ids keep their white space: trimmed, they would name other data than the one that is
    /// stored.
    /// </summary>
    private static readonly HashSet<string> Trimmed =
    [
        "Nodes", "Node", "Listen", "AdvertisedIPAddress", "HttpUrl", "OtlpEndpoint", "Certificate", "CertificatePath",
        "CertificateKeyPath", "AuthorityPath", "Databases",
    ];

    /// <summary>The files that this process has read, by their content.</summary>
    private static readonly ConcurrentDictionary<string, string> Files = new(StringComparer.Ordinal);

    /// <summary>Returns the file from which a setting has got this value; null if there is none.</summary>
    public static string? FindFile(string value) => Files.GetValueOrDefault(value);

    /// <summary>Returns what such a file has now; null while it is missing or empty.</summary>
    public static string? TryReadAgain(string path)
    {
        try
        {
            return TypedText.Trim(SmallFile.ReadText(path, SmallFile.SecretBytesMax)) is [_, ..] text ? text : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The key that names the file of a secret setting; null for any other setting.</summary>
    public static string? FileKeyOf(PropertyInfo setting) =>
        setting.IsDefined(typeof(RedactAttribute)) ? setting.Name + FileSuffix : null;

    /// <summary>Returns a section with the contents of its secret files, and with trimmed addresses.</summary>
    /// <param name="section">The section. It is not changed.</param>
    /// <param name="options">The type of the options that it is for.</param>
    /// <exception cref="OrleansConfigurationException">A file cannot be used.</exception>
    public static IConfiguration Clean(this IConfiguration section, Type options)
    {
        var changes = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        Collect(section, options, changes);
        return section.With(changes);
    }

    /// <summary>Returns a section with new values, by their paths. Null removes a key.</summary>
    public static IConfiguration With(this IConfiguration section, Dictionary<string, string?> changes)
    {
        if (changes.Count == 0)
        {
            return section;
        }

        var copy = new ConfigurationBuilder()
            .AddInMemoryCollection(section.AsEnumerable().Where(one => !changes.ContainsKey(one.Key))
                .Concat(changes.Where(one => one.Value is not null)))
            .Build();
        return section is IConfigurationSection { Path: var path } ? copy.GetSection(path) : copy;
    }

    /// <summary>Collects the new values by their paths. Null removes a key.</summary>
    private static void Collect(IConfiguration section, Type options, Dictionary<string, string?> changes)
    {
        foreach (var setting in SettingsBinder.SettingsOf(options))
        {
            var (key, item) = (section.GetSection(setting.Name), SettingsBinder.ItemOf(setting.PropertyType));
            var type = item ?? setting.PropertyType;
            foreach (var one in item is null ? [key] : key.GetChildren())
            {
                if (Trimmed.Contains(setting.Name) && one.Value is { } text && TypedText.Trim(text) != text)
                {
                    changes[one.Path] = TypedText.Trim(text);
                }
                else if (type.IsClass && type != typeof(string) && one.GetChildren().Any())
                {
                    Collect(one, type, changes);
                }
            }

            if (FileKeyOf(setting) is { } name)
            {
                CollectFiles(section.GetSection(name), key, isList: item is not null, changes);
            }
        }
    }

    private static void CollectFiles(
        IConfigurationSection files, IConfigurationSection key, bool isList, Dictionary<string, string?> changes)
    {
        var count = 0;
        foreach (var file in isList ? files.GetChildren().Prepend(files) : [files])
        {
            if (file.Value is null && !isList)
            {
                continue; // The binder reports keys below it.
            }

            changes[file.Path] = null;
            if (string.IsNullOrWhiteSpace(file.Value))
            {
                continue;
            }

            if (!isList && !string.IsNullOrEmpty(key.Value))
            {
                throw new OrleansConfigurationException($"{key.Path} and {file.Path} are both set. Remove one.");
            }

            // A secret keeps every character: see SecretForms.
            var text = Read(file);
            changes[isList ? $"{key.Path}:{FileSuffix}{count++}" : key.Path] =
                key.Key.EndsWith("Secrets", StringComparison.Ordinal) ? text : TypedText.Trim(text);
        }
    }

    private static string Read(IConfigurationSection key)
    {
        var path = PathText.Read(key.Value!);
        var problem = "is empty";
        try
        {
            var content = SmallFile.ReadText(path, SmallFile.SecretBytesMax);
            if (!string.IsNullOrWhiteSpace(content))
            {
                // A pipe gives its content only once, and a second read would wait forever.
                if (new FileInfo(path) is var file && (file.ResolveLinkTarget(returnFinalTarget: true) ?? file)
                    is FileInfo { Exists: true, Length: > 0 })
                {
                    Files[TypedText.Trim(content)] = file.FullName;
                }

                return content;
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problem = failure is UnauthorizedAccessException ? "is a folder, or this user may not read it"
                : failure is FileNotFoundException or DirectoryNotFoundException ? "does not exist"
                : failure is FileTooLargeException ? $"has more than {SmallFile.SecretBytesMax} bytes"
                : "cannot be read";
        }

        // The secret itself may have been put here by mistake. So only a text that looks like a path is quoted.
        var quoted = path is ['/' or '.', ..] or [_, ':', ..] ? $" '{path}'"
            : path.Length < 32 ? $" '{Redaction.OfName(path)}'"
            : "";
        throw new OrleansConfigurationException(
            $"{key.Path}: the file{quoted} {problem}. Name a file that contains only the value.");
    }
}
