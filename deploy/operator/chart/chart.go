// Package chart renders the Helm chart, and the job of a backup. It has Helm's template language and functions
// without Helm's library, whose releases the operator does not need.
package chart

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"dlog/helm"
	"dlog/operator/api"
)

//go:embed backup.yaml
var backupTemplate string

type Release struct{ Name, Namespace string }

// Secrets returns a secret of the release's namespace, or an empty map if it does not exist.
type Secrets func(name string) (map[string]any, error)

// Cluster returns a cluster's objects in the order in which to apply them. The StatefulSet is the last.
func Cluster(release Release, revision api.Revision, size int, secrets Secrets) ([]*unstructured.Unstructured, error) {
	values, err := valuesOf(revision)
	if err != nil {
		return nil, err
	}
	values["replicas"], values["updateStrategy"], values["minReadySeconds"] = size, "OnDelete", 0
	data := map[string]any{"Release": release, "Values": values}
	return render(data, secrets, "secrets.yaml", "services.yaml", "statefulset.yaml")
}

// Backup returns the Job or CronJob of a backup of a cluster with this revision.
func Backup(release Release, revision api.Revision, backup api.BackupSpec) ([]*unstructured.Unstructured, error) {
	values, err := valuesOf(revision)
	if err != nil {
		return nil, err
	}
	return render(map[string]any{"Release": release, "Values": values, "Backup": backup}, nil, "backup")
}

func valuesOf(revision api.Revision) (map[string]any, error) {
	text, err := helm.Chart.ReadFile("dlog/values.yaml")
	if err != nil {
		return nil, err
	}
	var values map[string]any
	if err := yaml.Unmarshal(text, &values); err != nil {
		return nil, err
	}
	for _, key := range []string{"image", "replicas", "drainedTo", "updateStrategy", "minReadySeconds"} {
		if _, isSet := revision.Values[key]; isSet {
			return nil, fmt.Errorf("values.%s is set by the operator: remove it", key)
		}
	}
	values["image"] = revision.Image
	return values, merge(values, revision.Values, "values")
}

// merge overrides the defaults as Helm does, but rejects misspelt keys and wrong types.
func merge(defaults, given map[string]any, path string) error {
	isOpen := len(defaults) == 0 || strings.HasPrefix(path, "values.resources")
	for key, value := range given {
		old, isKnown := defaults[key]
		nested, isNested := value.(map[string]any)
		oldNested, wasNested := old.(map[string]any)
		switch {
		case isNested && wasNested:
			if err := merge(oldNested, nested, path+"."+key); err != nil {
				return err
			}
		case !isOpen && !isKnown:
			return fmt.Errorf("%s.%s is not a value of the chart", path, key)
		case !isOpen && reflect.TypeOf(old) != reflect.TypeOf(value):
			return fmt.Errorf("%s.%s has the wrong type: its default is %#v", path, key, old)
		default:
			defaults[key] = value
		}
	}
	return nil
}

func render(data map[string]any, secrets Secrets, names ...string) ([]*unstructured.Unstructured, error) {
	templates := template.New("backup").Option("missingkey=zero")
	include := func(name string, data any) (string, error) {
		var text strings.Builder
		err := templates.ExecuteTemplate(&text, name, data)
		return text.String(), err
	}
	lookup := func(_, kind, _, name string) (map[string]any, error) {
		if kind != "Secret" {
			// The chart reads its StatefulSet only to guard scaling in, which is the planner's task here.
			return map[string]any{}, nil
		}
		return secrets(name)
	}
	templates.Funcs(sprig.TxtFuncMap()).Funcs(template.FuncMap{"include": include, "lookup": lookup})
	template.Must(template.Must(templates.Parse(backupTemplate)).ParseFS(helm.Chart, "dlog/templates/*"))
	var objects []*unstructured.Unstructured
	for _, name := range names {
		text, err := include(name, data)
		if err != nil {
			return nil, err
		}
		for decoder := yaml.NewYAMLToJSONDecoder(strings.NewReader(text)); ; {
			var object map[string]any
			if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if object != nil {
				objects = append(objects, &unstructured.Unstructured{Object: object})
			}
		}
	}
	return objects, nil
}
